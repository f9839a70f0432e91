// The ASN.1 fields of H.323 that neither a trace nor an export may show. The general rules for names do not apply to them:
// callSignalAddress and sessionID are public.

/** The fields of H.235, and the undecoded parts that could contain them. */
const REMOVED_FIELD = /^(tokens|cryptoTokens|integrityCheckValue|encryptionSync|h235Key|alternateEndpoints|otherVersion|others)$/;
/** Key presses may be a PIN. A message that was not understood is returned with its tokens. */
const OVERWRITTEN_FIELD = /token|password|alphanumeric|signalType|keypad|messageNotUnderstood|returnedFunction/i;

/** Whether an encoded message omits the field. Other secret fields may be mandatory, so their text is overwritten. */
export const isRemovedH323Field = (name: string): boolean => REMOVED_FIELD.test(name);
export const isSecretH323Field = (name: string): boolean => isRemovedH323Field(name) || OVERWRITTEN_FIELD.test(name);
