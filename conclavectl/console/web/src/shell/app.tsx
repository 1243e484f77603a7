import type { ComponentType } from "preact";
import { useEffect, useLayoutEffect, useRef } from "preact/hooks";
import { get } from "../api/client";
import type { Session } from "../api/types";
import { usePoll } from "../api/use_poll";
import { ConfigPage } from "../pages/config/config_page";
import { ConfigList } from "../pages/config/list";
import { KeyBrowser } from "../pages/keys/browser";
import { KeyHistoryPage } from "../pages/keys/history";
import { KeyPage } from "../pages/keys/key_page";
import { LeaseList, LeasePage } from "../pages/keys/leases";
import { LocksPage } from "../pages/locks/locks_page";
import { OverviewPage } from "../pages/overview/overview_page";
import { ServiceList } from "../pages/services/list";
import { ServicePage } from "../pages/services/service_page";
import { UsagePage } from "../pages/usage/usage_page";
import { rooted, usePath, useQuery } from "../state/location";
import { loginNeeded, session, startSession } from "../state/session";
import { useStore } from "../state/store";
import { Empty, Page } from "../ui/layout";
import { Loaded } from "../ui/loaded";
import { Toast } from "../ui/toast";
import { Login } from "./login";
import { OutageNotice, useMemberSurvey } from "./outage";
import { Sidebar } from "./sidebar";

const PAGES: Record<string, ComponentType> = {
  "/": OverviewPage,
  "/services": ServiceList,
  "/services/instances": ServicePage,
  "/config": ConfigList,
  "/config/values": ConfigPage,
  "/config/instances": ConfigPage,
  "/config/history": ConfigPage,
  "/config/release": ConfigPage,
  "/config/schema": ConfigPage,
  "/config/compare": ConfigPage,
  "/locks": LocksPage,
  "/keys": KeyBrowser,
  "/keys/value": KeyPage,
  "/keys/history": KeyHistoryPage,
  "/leases": LeaseList,
  "/leases/lease": LeasePage,
  "/usage": UsagePage,
};

function NotFound() {
  return (
    <Page title="Page not found">
      <Empty icon="info" title="There is no page at this address">
        <a href={rooted("/")}>Go to the overview</a>
      </Empty>
    </Page>
  );
}

/** Tabs share the session cookie, so another user may have logged in while this tab was in the background. */
function useSessionRefresh(): void {
  useEffect(() => {
    const refresh = async () => {
      // The page's own requests report failures and a missing login.
      const next = await get<Session>(rooted("/api/session")).catch(() => null);
      if (next?.user) startSession(next);
    };
    addEventListener("focus", refresh);
    return () => removeEventListener("focus", refresh);
  }, []);
}

function Shell({ current }: { current: Session }) {
  useSessionRefresh();
  useMemberSurvey();
  const path = usePath();
  const query = useQuery();
  const Content = PAGES[path] ?? NotFound;
  // A page about another object starts afresh, so that an open dialog never outlives its subject.
  const subject =
    Content === ConfigPage ? query.key("prefix") : `${path} ${["name", "key", "id"].map((p) => query.key(p))}`;

  const main = useRef<HTMLElement>(null);
  const url = location.href;
  const previousUrl = useRef(url);
  useLayoutEffect(() => {
    if (previousUrl.current === url) return;
    previousUrl.current = url;
    if (!main.current?.contains(document.activeElement)) {
      main.current?.focus({ preventScroll: true });
      scrollTo(0, 0);
    }
  }, [url]);

  return (
    <div class="shell">
      <button type="button" class="button skip" onClick={() => main.current?.focus()}>
        Skip to content
      </button>
      <Sidebar session={current} path={path} />
      <div class="content">
        <main ref={main} tabIndex={-1}>
          <OutageNotice />
          <Content key={subject} />
        </main>
        <footer class="site-footer">
          <span>Conclave {current.version}</span>
          <a href={rooted("/assets/licenses.txt")} target="_blank" rel="noopener">
            Licenses
          </a>
        </footer>
      </div>
      <Toast />
    </div>
  );
}

function Connecting() {
  const polled = usePoll("/api/session", {});
  useEffect(() => {
    if (polled.data) startSession(polled.data);
  }, [polled.data]);
  return (
    <main class="centered">
      <div class="stack">
        <OutageNotice />
        <Loaded from={polled}>{() => null}</Loaded>
      </div>
    </main>
  );
}

export function App() {
  const current = useStore(session);
  if (useStore(loginNeeded)) return <Login />;
  return current ? <Shell key={current.user} current={current} /> : <Connecting />;
}
