// Members as in production: a program needs TLS, a certificate, and the password of a user with a prefix of its own.
import { CertificateFolder, type Files } from "../../src/transport/tls/certificates-for-tests.js";
import { addUser, enableAuth, type TestUser } from "../support/gateway-calls.js";
import type { RealCluster } from "../support/real-cluster.js";
import type { Trial } from "./trial.js";

export interface SecuredCluster {
  readonly cluster: RealCluster;
  readonly urls: readonly string[];
  readonly user: TestUser;
  readonly files: Files & { readonly ca: string };
}

/** The user may use the keys that begin with its name and a slash. */
export async function startSecuredCluster(trial: Trial, name: string): Promise<SecuredCluster> {
  const folder = await CertificateFolder.make({ after: (cleanup) => trial.atEnd(cleanup as () => void) });
  const cluster = await trial.startCluster({
    certificate: await folder.issue(),
    flags: ["--client-cert-auth", "--trusted-ca-file", folder.caFile],
  });
  const user = { name, password: `password-of-${name}` };
  await addUser(cluster.endpoint(0), user, `${name}/`);
  await enableAuth(cluster.endpoint(0));
  const urls = cluster.members.map((_, i) => `https://${cluster.secureEndpoint(i)}`);
  return { cluster, urls, user, files: { ...(await folder.issueFiles("no-user")), ca: folder.caFile } };
}
