// These tests share a process, so that they build the Debian system and the release once, and only three machines run
// at a time.
import "./systemd.js";
import "./docker.js";
