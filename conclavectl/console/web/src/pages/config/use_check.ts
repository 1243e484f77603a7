import { useEffect, useState } from "preact/hooks";
import { type ApiError, asApiError, post } from "../../api/client";
import type { PostRoutes } from "../../api/types";

const RETRY_MS = 3000;

type CheckRoute = "/api/config/check" | "/api/config/rollback/check";

export interface Check<R extends CheckRoute> {
  /** It may concern an earlier request while `pending`. */
  result?: PostRoutes[R][1];
  error?: ApiError;
  pending: boolean;
}

/** Validates a change once `request` has been the same object for `delayMs`. */
export function useCheck<R extends CheckRoute>(route: R, request: PostRoutes[R][0] | undefined, delayMs = 0): Check<R> {
  const [state, setState] = useState<Omit<Check<R>, "pending"> & { request?: unknown }>({});
  useEffect(() => {
    if (!request) return setState({});
    let current = true;
    const check = async () => {
      try {
        const result = await post(route, request);
        if (current) setState({ request, result });
      } catch (thrown) {
        if (!current) return;
        const error = asApiError(thrown);
        setState({ request, error });
        if (error.transient) timer = setTimeout(check, RETRY_MS);
      }
    };
    let timer = setTimeout(check, delayMs);
    return () => {
      current = false;
      clearTimeout(timer);
    };
  }, [route, request]);
  return request ? { ...state, pending: state.request !== request } : { pending: false };
}
