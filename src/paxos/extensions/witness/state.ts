// The witness. Without it, surviving one failure takes three machines that can each hold the whole state.
//
// A witness is a voter with a log but no state. It promises and votes like any acceptor, but never leads (W1). The
// leader sends it values only while too few of the other voters answer (W2). That is safe, because to withhold a value
// is the same as to lose a message.

export class Witness {
  /** Whether this replica sends values to the witness. It is decided anew in each turn while this replica leads. */
  getsValues = false;

  copy(): Witness {
    return Object.assign(new Witness(), this);
  }
}
