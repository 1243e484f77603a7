import { useEffect, useState } from "preact/hooks";
import { type ApiError, asApiError, post } from "../../api/client";
import type { PostRoutes } from "../../api/types";
import type { ConfigDraft } from "../../state/drafts";
import { requestOf } from "./draft";

const RETRY_MS = 3000;

export interface Check {
  /** It may concern an earlier state of the draft while `pending`. */
  result?: PostRoutes["/api/config/check"][1];
  error?: ApiError;
  pending: boolean;
}

/** Validates the draft once it has been unchanged for `delayMs`. */
export function useCheck(prefix: string, draft: ConfigDraft | undefined, delayMs: number): Check {
  const [state, setState] = useState<Omit<Check, "pending"> & { edits?: ConfigDraft["edits"] }>({});
  const edits = draft?.edits;
  useEffect(() => {
    if (!draft) return setState({});
    let current = true;
    const check = async () => {
      try {
        const result = await post("/api/config/check", requestOf(prefix, draft));
        if (current) setState({ edits, result });
      } catch (thrown) {
        if (!current) return;
        const error = asApiError(thrown);
        setState({ edits, error });
        if (error.transient) timer = setTimeout(check, RETRY_MS);
      }
    };
    let timer = setTimeout(check, delayMs);
    return () => {
      current = false;
      clearTimeout(timer);
    };
  }, [prefix, edits]);
  return draft ? { ...state, pending: state.edits !== edits } : { pending: false };
}
