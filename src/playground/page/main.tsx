// Starts the playground's page, with what its address names.
import { render } from "preact";
import { followRun, openAddress } from "./address.js";
import { App, onKey } from "./app.js";

openAddress();
followRun();
addEventListener("hashchange", openAddress);
addEventListener("keydown", onKey);
render(<App />, document.body);
