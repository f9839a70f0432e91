// The tests share these helpers with the labs.

export * from '../../../tools/lab/nft-loss.ts';
