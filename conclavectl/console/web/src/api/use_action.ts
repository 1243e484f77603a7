import { useRef, useState } from "preact/hooks";
import { type ApiError, asApiError } from "./client";

export interface Action {
  busy: boolean;
  error: ApiError | undefined;
  /** Does nothing while an earlier call is in flight. Resolves to whether the work succeeded. */
  run(work: () => Promise<unknown>): Promise<boolean>;
  clearError(): void;
}

export function useAction(): Action {
  const running = useRef(false);
  const [state, setState] = useState<{ busy: boolean; error?: ApiError }>({ busy: false });
  const run = async (work: () => Promise<unknown>) => {
    if (running.current) return false;
    running.current = true;
    setState({ busy: true });
    const error = await work().then(() => undefined, asApiError);
    running.current = false;
    setState({ busy: false, error });
    return !error;
  };
  return { busy: state.busy, error: state.error, run, clearError: () => setState({ busy: running.current }) };
}
