// Chooses the word by which messages call the endpoints of a group.

const CALL_TYPES: readonly string[] = ['sip', 'sipp', 'h323'];

export const endpointNoun = ({ type = '' }: { readonly type?: string | undefined }): 'call' | 'user' =>
  CALL_TYPES.includes(type) ? 'call' : 'user';
