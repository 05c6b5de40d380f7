import type { OutboundHttpClient } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asJsonObject, writeJson } from "../../lib/util/json.ts";
import { createStructFilterType, filterField, stringFilterType } from "../../model/filter/index.ts";
import { fetchJson } from "./fetch-json.ts";
import { type AuthMethod, createLoginDeniedError } from "./method.ts";
import { decodeCaCert, decodeSettings, decodeString } from "./settings.ts";

interface ServiceAccount {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
}

const part = <K extends keyof ServiceAccount>(name: K) =>
  filterField((account: ServiceAccount) => account[name], stringFilterType);
const NAMES = ["serviceaccount.namespace", "serviceaccount.name", "serviceaccount.uid"];
const USER = /^system:serviceaccount:([^:]+):([^:]+)$/;

const SCHEMA = { Host: decodeString, CACert: decodeCaCert, ServiceAccountJWT: decodeString };

/** Creates the `kubernetes` auth method, which verifies tokens with the TokenReview API. */
export function createKubernetesMethod(
  web: OutboundHttpClient | undefined,
): AuthMethod<ServiceAccount> {
  return {
    settingNames: Object.keys(SCHEMA),
    kind: createStructFilterType({
      serviceaccount: createStructFilterType({
        namespace: part("namespace"),
        name: part("name"),
        uid: part("uid"),
      }),
    }),
    check(config) {
      for (const [name, value] of Object.entries(decodeSettings(SCHEMA, config))) {
        if (value === "") throw new KvorumError("internal", `Config.${name} is required`);
      }
    },
    async authenticate(config, bearerToken) {
      const settings = decodeSettings(SCHEMA, config);
      const review = await fetchJson(web, {
        url: `${settings.Host.replace(/\/$/, "")}/apis/authentication.k8s.io/v1/tokenreviews`,
        caCert: settings.CACert,
        bearerToken: settings.ServiceAccountJWT.trim(),
        body: writeJson({
          apiVersion: "authentication.k8s.io/v1",
          kind: "TokenReview",
          spec: { token: bearerToken },
        }),
      });
      const { user, authenticated } = asJsonObject(asJsonObject(review)["status"]);
      const { username, uid } = asJsonObject(user);
      const [, namespace, name] = USER.exec(String(username)) ?? [];
      if (authenticated !== true || namespace === undefined || name === undefined)
        throw createLoginDeniedError(
          "lookup failed: the cluster does not know this service account",
        );
      return { namespace, name, uid: String(uid ?? "") };
    },
    nameOf: ({ namespace, name }) => `${namespace}/${name}`,
    variables: () => NAMES,
    valuesOf: ({ namespace, name, uid }) => ({
      "serviceaccount.namespace": namespace,
      "serviceaccount.name": name,
      "serviceaccount.uid": uid,
    }),
  };
}
