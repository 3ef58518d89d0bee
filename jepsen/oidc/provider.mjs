// A provider with the clients "console" and "etl". Its own pages for development take any password. A user GROUP-NAME is in GROUP.
// Each start has a new key.
import { generateKeyPairSync } from "node:crypto";
import Provider from "oidc-provider";

const [port, secret, back] = process.argv.slice(2);
const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" });

const provider = new Provider(`http://127.0.0.1:${port}`, {
  jwks: { keys: [key] },
  clients: [
    { client_id: "console", client_secret: secret, redirect_uris: [back] },
    { client_id: "etl", client_secret: secret, grant_types: ["client_credentials"], redirect_uris: [], response_types: [] },
  ],
  pkce: { required: () => true },
  claims: { openid: ["sub"], groups: ["groups"] },
  findAccount: (_, id) => ({ accountId: id, claims: () => ({ sub: id, groups: ["staff", id.split("-")[0]] }) }),
  extraTokenClaims: () => ({ groups: ["adverts"] }),
  features: {
    clientCredentials: { enabled: true },
    resourceIndicators: { getResourceServerInfo: (_, audience) => ({ audience, scope: "", accessTokenFormat: "jwt" }) },
  },
});
provider.listen(Number(port), "127.0.0.1", () => console.log("listening"));
