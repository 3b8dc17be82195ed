// Starts the status page of the admin port.
import { render } from "preact";
import { App } from "./app.js";

render(<App />, document.body);
