@rem The npm scripts begin with `exec`, so that signals reach them. Windows has no such command, and finds this file.
@%*
