import type { RouteSummary } from "../../../model/workload/index.ts";
import {
  Breadcrumbs,
  LoadingBoundary,
  PageTitle,
  Section,
  StatusBadge,
} from "../../components.tsx";
import { type ListDefinition, ListPage } from "../../list.tsx";
import { buildHref, buildServiceHref, useQueryParam } from "../../router.ts";
import { explain, formatTime, getLanguage, t } from "../../text.ts";
import { formatMemory } from "../../usage/format.ts";
import {
  buildObjectHref,
  EmptyHint,
  FactCard,
  renderLink,
  renderOwner,
  useNamedRows,
} from "./parts.tsx";

const KIND_NAMES = { http: "routeHttp", port: "routePort", "host-port": "routeHostPort" } as const;
const STATE_NAMES = {
  critical: "routeBroken",
  warning: "warning",
  passing: "routePublished",
} as const;
const EXAMPLE = "kvorum service update --label-add kvorum.route=shop.example.com:80 web";

const ROUTE_LIST: ListDefinition<RouteSummary> = {
  name: "routes",
  states: STATE_NAMES,
  keyOf: ({ ID }) => ID,
  hrefOf: ({ Name }) => buildHref("routes", Name),
  columns: [
    { head: "state", kind: "status", cell: renderState },
    { head: "address", kind: "name", cell: ({ Address }) => Address },
    { head: "reason", kind: "more", cell: summarize },
    { head: "routeAccess", kind: "text", cell: formatAccess },
    { head: "routeBackend", kind: "text", cell: formatBackend },
  ],
};

function renderState({ Status }: RouteSummary) {
  return <StatusBadge status={Status} word={t(STATE_NAMES[Status])} />;
}

function formatBackend({ Backend }: RouteSummary): string {
  return `${Backend.Name}:${Backend.Port}`;
}

function formatAccess({ Options: { Closed, Allow, Deny, BasicAuth } }: RouteSummary): string {
  if (Closed !== undefined) return t("routeClosed");
  const restrictions = [BasicAuth && t("routePassword"), (Allow ?? Deny) && t("routeIpFilter")];
  return restrictions.filter(Boolean).join(", ") || t("routePublic");
}

/** Returns why a rule forwards no requests, if it does not. */
function describeFailure(route: RouteSummary): string | undefined {
  const { Closed: reason } = route.Options;
  if (reason !== undefined)
    return t("routeClosedBecause", { reason: explain(route.Closure, reason) });
  if (route.Conflict !== undefined) return explain(route.Conflict);
  return route.BackendMissing
    ? t("routeBackendMissing", { name: formatBackend(route) })
    : route.BackendFault && explain(route.BackendFault);
}

/** Returns a route's most important fact. */
function summarize(route: RouteSummary): string {
  const { Kind, Certificate, CertificateProblems, Order } = route;
  const problem = describeFailure(route) ?? explain(CertificateProblems[0]);
  if (problem !== "") return problem;
  if (Kind !== "http") return t(KIND_NAMES[Kind]);
  if (Certificate === undefined) return t(Order ? "certificateOrdered" : "certificateAbsent");
  const date = formatDate(Certificate.ExpiresAt);
  return t("certificateSummary", { issuer: Certificate.Issuer, date });
}

function formatDate(at: number): string {
  return new Date(at).toLocaleDateString(getLanguage(), { dateStyle: "medium" });
}

function renderSecret(name: string | undefined) {
  return name && renderLink(name, buildHref("secrets", name));
}

export function RoutesPage() {
  const [namespace] = useQueryParam("namespace");
  return (
    <div class="route-list">
      <ListPage
        list={ROUTE_LIST}
        query={{ namespace }}
        title={namespace === "" ? t("routes") : `${t("routes")}: ${namespace}`}
        filterPlaceholder={t("routeFilter")}
        empty={<EmptyHint text={t("empty-routes")} command={EXAMPLE} />}
      />
    </div>
  );
}

/** Shows the certificate and the rules of a host, or the users of a port. */
export function RoutePage({ name }: { readonly name: string }) {
  const live = useNamedRows<RouteSummary>("routes", name);
  const title = /^\d+$/.test(name) ? t("routePortTitle", { port: name }) : name;
  return (
    <>
      <Breadcrumbs of={[[t("routes"), buildHref("routes")]]} />
      <PageTitle>{name === "*" ? t("routeAnyHost") : title}</PageTitle>
      <LoadingBoundary live={live}>
        {(routes) => (
          <>
            <CertificateSection routes={routes.filter(({ Kind }) => Kind === "http")} />
            {routes.map((route) => (
              <RuleSection key={route.ID} route={route} />
            ))}
          </>
        )}
      </LoadingBoundary>
    </>
  );
}

function CertificateSection({ routes }: { readonly routes: readonly RouteSummary[] }) {
  if (routes[0] === undefined) return null;
  const { Certificate: certificate, Order: order } = routes[0];
  const problems = routes.flatMap((route) => route.CertificateProblems.map((one) => explain(one)));
  if (certificate?.CoversHost === false) problems.push(t("certificateMismatch"));
  return (
    <Section title={t("certificateTitle")}>
      {[...new Set(problems)].map((text) => (
        <p key={text} class="notice long">
          {text}
        </p>
      ))}
      {certificate === undefined && order === undefined ? (
        <p class="card">{t("certificateHowTo")}</p>
      ) : (
        <FactCard
          of={[
            [t("state"), order && t("certificateOrdered")],
            [t("certificateIssuer"), certificate?.Issuer],
            [t("certificateExpiry"), certificate && formatDate(certificate.ExpiresAt)],
            [t("certificateNames"), certificate?.Names],
            [t("source"), renderSecret(certificate?.Secret) ?? "ACME"],
            [t("certificateRenewal"), certificate?.RenewAt && formatDate(certificate.RenewAt)],
            [t("certificateAttempts"), order?.Attempts],
            [t("certificateRetry"), order?.RetryAt && formatTime(order.RetryAt)],
          ]}
        />
      )}
    </Section>
  );
}

function RuleSection({ route }: { readonly route: RouteSummary }) {
  const { Backend, Owner, Options: options } = route;
  const failure = describeFailure(route);
  const [service = "", namespace = ""] = Backend.Name.split(".");
  const href =
    Backend.Kind === "service"
      ? buildServiceHref(Backend.Name)
      : buildObjectHref("Service", namespace, service);
  const redirects = options.RedirectToHttps;
  return (
    <Section title={route.Address}>
      {failure === undefined ? null : <p class="notice long">{failure}</p>}
      <FactCard
        of={[
          [t("state"), renderState(route)],
          [t("kind"), t(KIND_NAMES[route.Kind])],
          [t("routeBackend"), renderLink(formatBackend(route), href)],
          [t("objectOwner"), renderOwner(Owner)],
          [t("routeAccess"), formatAccess(route)],
          [t("routeAllow"), options.Allow?.join(", ")],
          [t("routeDeny"), options.Deny?.join(", ")],
          [t("routePasswordFile"), renderSecret(options.BasicAuth?.Secret)],
          ["HTTP", redirects !== undefined && t(redirects ? "routeRedirects" : "routeKeepsHttp")],
          [t("routeMaxBody"), options.MaxBodyBytes && formatMemory(options.MaxBodyBytes)],
          [t("routeRewrite"), options.RewritePath ?? options.RewritePrefix],
          [t("routeProtocol"), options.Protocol],
        ]}
      />
    </Section>
  );
}
