// What is used of LiveKit's own definitions. They are large, so this file is loaded only by a group that speaks to
// LiveKit, and is a bundle of its own.

export {
  DataPacket,
  DisconnectReason,
  ParticipantInfo_State,
  RequestResponse_Reason,
  SignalRequest,
  SignalResponse,
  SignalTarget,
  TrackSource,
  TrackType,
} from '@livekit/protocol';
