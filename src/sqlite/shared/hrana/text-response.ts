// A `Response` for a text that is complete already. An ordinary one encodes it into a stream, which its reader decodes
// again, and that takes longer than a small query. This one makes the stream only for a reader who asks for it.

/** Of a `Response`, all that uses its body, except `text` and `json`. */
const METHODS = ["arrayBuffer", "blob", "bytes", "clone", "formData"] as const;
/** Other runtimes have native responses, which are fast, and which their servers read without calling any method. */
const IS_NODE = process.versions.bun === undefined && process.versions.deno === undefined;

/** Defined on first use, because the first mention of `Response` loads Node's whole HTTP client. */
let TextResponse: (new (text: string, init: ResponseInit) => Response) | undefined;

export function textResponse(text: string, init: ResponseInit): Response {
  TextResponse ??= IS_NODE ? defineTextResponse() : Response;
  return new TextResponse(text, init);
}

function defineTextResponse(): NonNullable<typeof TextResponse> {
  // Its declaration has properties in place of methods, which a subclass could not override.
  const Base = Response as new (body: null, init: ResponseInit) => Pick<Response, "headers" | "status">;
  class Deferred extends Base {
    readonly #text: string;
    #isUsed = false;
    #streamed: Response | undefined;

    static {
      for (const name of METHODS.filter((each) => each in Response.prototype))
        Object.assign(Deferred.prototype, {
          [name](this: Deferred): unknown {
            return (this.#ordinary() as unknown as Record<string, () => unknown>)[name]!();
          },
        });
    }

    constructor(text: string, init: ResponseInit) {
      super(null, init);
      this.#text = text;
    }

    #ordinary(): Response {
      if (this.#streamed !== undefined) return this.#streamed;
      this.#streamed = new Response(this.#text, { status: this.status, headers: this.headers });
      if (this.#isUsed) void this.#streamed.text();
      return this.#streamed;
    }

    get body(): Response["body"] {
      return this.#ordinary().body;
    }

    get bodyUsed(): boolean {
      return this.#streamed?.bodyUsed ?? this.#isUsed;
    }

    async text(): Promise<string> {
      if (this.#isUsed || this.#streamed !== undefined) return this.#ordinary().text();
      this.#isUsed = true;
      return this.#text;
    }

    async json(): Promise<unknown> {
      return JSON.parse(await this.text());
    }
  }
  return Deferred as unknown as NonNullable<typeof TextResponse>;
}
