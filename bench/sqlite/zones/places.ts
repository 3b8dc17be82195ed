// The ports of the benchmark across zones, as offsets from a free one. Those from 1 to 3 are the replicas'.

export const PRIMARY = 4;
export const STANDBYS: readonly number[] = [5, 6];
/** Added to a port, this gives the proxy through which the other zones reach it. */
export const FROM_AFAR = 10;
