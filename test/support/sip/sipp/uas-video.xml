<?xml version="1.0" encoding="UTF-8" ?>
<!-- Answers with echoed audio and the media section that a test puts in the place of VIDEO. Then it asks for a keyframe (RFC 5168). -->
<scenario name="video with picture_fast_update">
  <recv request="INVITE">
    <action>
      <ereg regexp=".*" search_in="hdr" header="From:" assign_to="peer"/>
      <ereg regexp="sip:[^>]*" search_in="hdr" header="Contact:" assign_to="contact"/>
    </action>
  </recv>
  <send><![CDATA[
SIP/2.0 200 OK
[last_Via:]
[last_From:]
[last_To:];tag=[call_number]
[last_Call-ID:]
[last_CSeq:]
Contact: <sip:[local_ip]:[local_port];transport=[transport]>
Content-Type: application/sdp
Content-Length: [len]

v=0
o=sipp 1 1 IN IP[local_ip_type] [local_ip]
s=-
c=IN IP[media_ip_type] [media_ip]
t=0 0
m=audio [media_port] RTP/AVP 0
a=rtpmap:0 PCMU/8000
{VIDEO}
]]></send>
  <recv request="ACK"/>
  <recv request="BYE" timeout="300" ontimeout="update" next="bye"/>
  <label id="update"/>
  <send retrans="500"><![CDATA[
INFO [$contact] SIP/2.0
Via: SIP/2.0/[transport] [local_ip]:[local_port];branch=[branch]
From: <sip:uas@[local_ip]:[local_port]>;tag=[call_number]
To:[$peer]
Call-ID: [call_id]
CSeq: 7 INFO
Max-Forwards: 70
Content-Type: application/media_control+xml
Content-Length: [len]

<media_control><vc_primitive><to_encoder><picture_fast_update/></to_encoder></vc_primitive></media_control>
]]></send>
  <recv response="200"/>
  <recv request="BYE"/>
  <label id="bye"/>
  <send><![CDATA[
SIP/2.0 200 OK
[last_Via:]
[last_From:]
[last_To:]
[last_Call-ID:]
[last_CSeq:]
Content-Length: 0

]]></send>
</scenario>
