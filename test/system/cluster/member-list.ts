// The members as a server lists them, over HTTP: cheap enough to ask again and again.

export interface ListedMember {
  readonly ID: string;
  /** Missing until the member has been started. */
  readonly name?: string;
  readonly peerURLs: readonly string[];
  /** Missing if it votes. */
  readonly isLearner?: boolean;
}

/** Null if there is no answer. */
export async function listedBy(endpoint: string): Promise<readonly ListedMember[] | null> {
  try {
    const response = await fetch(`http://${endpoint}/v3/cluster/member/list`, {
      method: "POST",
      body: '{"linearizable":true}',
      signal: AbortSignal.timeout(2000),
    });
    if (!response.ok) return null;
    return ((await response.json()) as { members: ListedMember[] }).members;
  } catch {
    return null; // It is down, or was killed meanwhile: the caller asks another one.
  }
}

export function isVoter(list: readonly ListedMember[], name: string): boolean {
  return list.some((member) => member.name === name && member.isLearner !== true);
}
