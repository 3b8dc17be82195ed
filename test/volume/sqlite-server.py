"""Keeps ids in one SQLite file for each journal mode that survives a power failure, and never syncs."""
import json
import sqlite3
from http.server import BaseHTTPRequestHandler, HTTPServer

files = []
for mode in ["delete", "truncate", "persist", "wal"]:
    db = sqlite3.connect(f"{mode}.db", isolation_level=None)
    db.executescript(
        f"PRAGMA synchronous = OFF; PRAGMA journal_mode = {mode}; PRAGMA wal_autocheckpoint = 20;"
        "CREATE TABLE IF NOT EXISTS notes (id INTEGER PRIMARY KEY, padding)"
    )
    files.append(db)


class Handler(BaseHTTPRequestHandler):
    timeout = 5

    def do_POST(self):
        for db in files:
            db.execute("INSERT INTO notes VALUES (?, randomblob(3000))", [int(self.path[1:])])
        self.answer(True)

    def do_GET(self):
        for db in files:
            assert db.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
        self.answer(list(set.intersection(*({id for (id,) in db.execute("SELECT id FROM notes")} for db in files))))

    def answer(self, value):
        body = json.dumps(value).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


HTTPServer(("127.0.0.1", 3000), Handler).serve_forever()
