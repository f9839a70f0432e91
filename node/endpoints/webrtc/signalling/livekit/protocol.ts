// Re-exports the LiveKit protobuf definitions in use. They are large, so this file is a separate bundle that only
// LiveKit groups load.

export {
  ClientConfigSetting,
  DataPacket,
  DisconnectReason,
  ParticipantInfo_State,
  RequestResponse_Reason,
  SignalRequest,
  SignalResponse,
  SignalTarget,
  TrackSource,
  TrackType,
  VideoLayer_Mode,
  VideoQuality,
} from '@livekit/protocol';
