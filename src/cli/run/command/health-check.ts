// `--health-check` (M20): a URL, which the supervisor asks directly and not through the gate, or a line for the shell.
import { get as getPlain } from "node:http";
import { get as getSecure } from "node:https";
import { durationText } from "../../../base/duration-text.js";
import type { Forward } from "../../../volume/forward/forwarder.js";
import type { Given } from "../../daemon/settings.js";
import { isSameSocket, parseUrl } from "../../daemon/urls.js";
import { UsageError } from "../../failures.js";

export type HealthCheck =
  { readonly kind: "url"; readonly url: URL } | { readonly kind: "line"; readonly line: string };

/** An address with another scheme, or with none. No shell would find such a command. */
const LIKE_AN_ADDRESS = /^(?:\w+:\/\/|[\w.[\]:-]*:\d+(?:\/|$))/;

/** The command is alive, but wants a password, or limits the rate of requests. A restart would not change that. */
const REFUSALS: readonly number[] = [401, 403, 429];
const PROVES_LITTLE =
  "the health check is refused with status 401, 403 or 429. That counts as healthy, but shows only that the command answers: give --health-check a URL without a password or a rate limit";

/** Throws `UsageError`. */
export function healthCheckIn({ text, source }: Given, forwards: readonly Forward[]): HealthCheck {
  const line = text.trim();
  const isUrl = /^https?:\/\/\S+$/i.test(line) && URL.canParse(line);
  if (line === "" || (!isUrl && LIKE_AN_ADDRESS.test(line)))
    throw new UsageError(
      `${source} is "${text}"; use a URL such as http://127.0.0.1:3000/health, or a line for the shell`,
    );
  if (!isUrl) return { kind: "line", line };
  const url = new URL(line);
  const place = parseUrl(
    `${url.protocol}//${url.hostname}:${url.port || (url.protocol === "https:" ? 443 : 80)}`,
    source,
  );
  const forward = forwards.find(({ listen }) => isSameSocket({ ...place, ...listen }, place));
  if (forward !== undefined)
    throw new UsageError(
      `${source} leads to a forwarded port, which holds its clients until the check has passed: give the command's own port ${forward.target.port}`,
    );
  return { kind: "url", url };
}

/** Resolves with what is wrong, or with null. The certificate is for a public name, so it is not verified. */
export function askUrl(
  url: URL,
  timeoutMs: number,
  warnOnce: (text: string) => void,
): Promise<string | null> {
  const options = { agent: false, rejectUnauthorized: false, signal: AbortSignal.timeout(timeoutMs) };
  return new Promise((resolve) => {
    (url.protocol === "https:" ? getSecure : getPlain)(url, options, (response) => {
      const status = response.statusCode!;
      // The signal ends a body that goes on for ever.
      response.on("error", () => {}).resume();
      const isRefused = REFUSALS.includes(status);
      if (isRefused) warnOnce(PROVES_LITTLE);
      resolve(isRefused || (status >= 200 && status < 400) ? null : `it has got status ${status}`);
    }).on("error", ({ message, code }: NodeJS.ErrnoException) =>
      resolve(
        options.signal.aborted
          ? `it has got no answer within ${durationText(timeoutMs)}`
          : message || String(code),
      ),
    );
  });
}
