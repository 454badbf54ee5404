using System.Runtime.ExceptionServices;

namespace Kv.Simulation;

/// <summary>The thread of a simulation. It has no synchronization context or task scheduler, so every continuation stays on it.</summary>
internal static class SimThread
{
    /// <summary>Runs a simulation on a new thread, and waits for its result.</summary>
    public static T Run<T>(Func<T> run)
    {
        T? result = default;
        ExceptionDispatchInfo? failure = null;
        var thread = new Thread(() =>
        {
            try
            {
                result = run();
            }
#pragma warning disable CA1031 // passed unchanged to the caller's thread
            catch (Exception e)
#pragma warning restore CA1031
            {
                failure = ExceptionDispatchInfo.Capture(e);
            }
        }, 16 << 20);
        thread.Start();
        thread.Join();
        failure?.Throw();
        return result!;
    }
}
