import { useLayoutEffect, useState } from "preact/hooks";
import { type ApiError, asApiError, get, urlOf, writes } from "./client";
import type { GetRoutes } from "./types";

const INTERVAL_MS = 1000;
const MAX_RETRY_INTERVAL_MS = 5000;

/** With both `data` and `error`, the data is stale. With neither, the first request is in flight. */
export interface Polled<T> {
  data?: T;
  error?: ApiError;
  receivedMs?: number;
}

/** Requests `url` repeatedly, until the returned function is called. */
function poll<T>(url: string, onData: (data: T) => void, onError: (error: ApiError) => void): () => void {
  let latest = 0;
  let timer: number | undefined;

  const cancel = () => {
    clearTimeout(timer);
    latest++;
  };
  // Supersedes a request in flight, whose response may predate a write.
  const refresh = async () => {
    cancel();
    const id = latest;
    const started = performance.now();
    const result = await get<T>(url).then(
      (data) => ({ data }),
      (error) => ({ error: asApiError(error) }),
    );
    if (id !== latest) return;
    let delay = Math.max(INTERVAL_MS, 4 * (performance.now() - started));
    if ("error" in result) {
      onError(result.error);
      // The duration of a timeout is not a measure of load.
      delay = Math.min(delay, MAX_RETRY_INTERVAL_MS);
    } else {
      onData(result.data);
    }
    timer = setTimeout(refreshIfVisible, delay);
  };
  const refreshIfVisible = () => {
    if (!document.hidden) void refresh();
  };

  const unsubscribe = writes.subscribe(refresh);
  document.addEventListener("visibilitychange", refreshIfVisible);
  void refresh();
  return () => {
    cancel();
    unsubscribe();
    document.removeEventListener("visibilitychange", refreshIfVisible);
  };
}

/** When the parameters change, the previous data stays until the next response only if `subject` stays the same. */
export function usePoll<R extends keyof GetRoutes>(
  route: R,
  parameters: GetRoutes[R][0],
  subject?: string,
): Polled<GetRoutes[R][1]> {
  type Data = GetRoutes[R][1];
  const url = urlOf(route, parameters);
  const about = subject ?? url;
  const [state, setState] = useState<Polled<Data> & { url?: string; about?: string }>({});
  useLayoutEffect(
    () =>
      poll<Data>(
        url,
        (data) => setState({ url, about, data, receivedMs: Date.now() }),
        (error) => setState((old) => (error.transient && old.url === url ? { ...old, error } : { url, about, error })),
      ),
    [url, about],
  );
  return state.about === about ? state : {};
}
