"""Lets script.ts call the methods of an object: each line of the input is a JSON array of a name and its arguments."""

import json
import os
import sys
import traceback


def serve(target):
    for number, line in enumerate(sys.stdin, start=1):
        name, *args = json.loads(line)
        try:
            getattr(target, name)(*args)
        except Exception:
            traceback.print_exc()
            os._exit(1)  # An ordinary exit would wait for the threads of open watches.
        print(f"call {number} returned", flush=True)
    os._exit(0)
