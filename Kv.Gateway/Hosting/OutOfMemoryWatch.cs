using System.Diagnostics;
using System.Runtime.ExceptionServices;
using Kv.Gateway.Platform;
using Kv.Persistence.GarbageCollection;

namespace Kv.Gateway.Hosting;

/// <summary>Stops a member when an allocation fails in code that is not prepared for it.</summary>
/// <remarks>
/// Such a failure can interrupt any code, and leave state that all clients share half changed. Kestrel, Akka and unobserved tasks would all catch it and
/// continue, so this class sees it when it is thrown, before any catch or finally block runs.
/// </remarks>
internal sealed class OutOfMemoryWatch : IDisposable
{
    /// <summary>The heap is exhausted after this many full collections without any allocation.</summary>
    private const int FutileCollections = 8;

    /// <summary>The number of checks for which the log may delay the exit. The thread that has failed may hold the log's lock.</summary>
    private const int LogChecks = 5;

    private static readonly TimeSpan _checkInterval = TimeSpan.FromSeconds(1);

    private readonly bool _ownsProcess;
    private readonly Action<StackTrace?> _stop;
    private readonly Func<StackTrace, bool> _isUsers;          // allocated in advance
    private readonly PreparedExit _exit;
    private readonly ManualResetEvent _disposed = new(initialState: false);
    private readonly Thread _thread;
    private bool _hasFailed;

    private OutOfMemoryWatch(bool ownsProcess, string reason, Action<StackTrace?> stop)
    {
        (_ownsProcess, _stop, _isUsers) = (ownsProcess, stop, IsUsers);
        _exit = new PreparedExit($$"""{"level":"fatal","caller":"OutOfMemoryWatch","msg":"the node has failed; stopping the process","error":"{{reason}}"}""");
        _thread = new Thread(Watch) { IsBackground = true, Name = "kv-memory-watch" };
        _thread.Start();
        AppDomain.CurrentDomain.FirstChanceException += Inspect;
    }

    /// <summary>The names of the assemblies with extensions. An extension whose own allocation fails is restarted, as after any exception.</summary>
    public IReadOnlyList<string?> ExtensionAssemblies { get; set; } = [];

    /// <summary>Watches a process that is only a member. The thread that fails never continues, and the process exits with 1.</summary>
    /// <param name="reason">Written to standard error if there is no memory or time to log.</param>
    /// <param name="log">Logs the reason, with the stack of the failure if it is known.</param>
    public static OutOfMemoryWatch OfProcess(string reason, Action<StackTrace?> log) => new(ownsProcess: true, reason, log);

    /// <summary>Watches a member in an application's process. Failures in the application's own code do not concern it.</summary>
    /// <param name="reason">Written to standard error if the heap is so full that the process must exit.</param>
    /// <param name="stop">Stops the member.</param>
    public static OutOfMemoryWatch OfEmbeddedMember(string reason, Action<StackTrace?> stop) => new(ownsProcess: false, reason, stop);

    /// <inheritdoc/>
    public void Dispose()
    {
        AppDomain.CurrentDomain.FirstChanceException -= Inspect;
        _disposed.Set();
        _thread.Join();
        _disposed.Dispose();
    }

    /// <summary>Returns the stack of the exception that <see cref="Inspect"/> sees.</summary>
    /// <remarks>An exception that an <c>await</c> throws again has its original stack. A new one has at most its first frame.</remarks>
    private static StackTrace TakeStack(Exception thrown)
    {
        var original = new StackTrace(thrown);
        if (original.FrameCount > 1)
        {
            return original;
        }

        var fromInspect = new StackTrace().GetFrames().SkipWhile(static frame => DiagnosticMethodInfo.Create(frame)?.Name != nameof(Inspect));
        return new StackTrace(fromInspect.Skip(1));
    }

    private static string? AssemblyOf(StackFrame frame) => DiagnosticMethodInfo.Create(frame)?.DeclaringAssemblyName?.Split(',')[0];

    private static bool IsMembers(string? assembly) => assembly is "Kv.Actors" or "Kv.Gateway" or "Kv.Persistence";

    /// <summary>Whether a failure is in a user's code, which the member expects to throw anything. The innermost frame with a known owner decides.</summary>
    private bool IsUsers(StackTrace stack)
    {
        var owner = stack.GetFrames().Select(AssemblyOf).FirstOrDefault(assembly => IsMembers(assembly) || ExtensionAssemblies.Contains(assembly));
        return owner is null ? !_ownsProcess : !IsMembers(owner);
    }

    private void Inspect(object? sender, FirstChanceExceptionEventArgs thrown)
    {
        if (!LargeArrays.IsUnplanned(thrown.Exception))
        {
            return;
        }

        var stack = LargeArrays.TryAllocate(thrown.Exception, static failure => TakeStack(failure), out var taken) ? taken : null;
        if (stack is not null && LargeArrays.TryAllocate(stack, _isUsers, out var isUsers) && isUsers)
        {
            return;
        }

        var isFirst = !Interlocked.Exchange(ref _hasFailed, true);
        if (isFirst && !LargeArrays.TryAllocate((Watch: this, Stack: stack), static failure => failure.Watch.Stop(failure.Stack), out _))
        {
            _exit.Run();
        }

        if (_ownsProcess)
        {
            Thread.Sleep(Timeout.Infinite);                    // until the exit; for the other threads, this one is merely slow
        }
    }

    private bool Stop(StackTrace? stack)
    {
        _stop(stack);
        if (_ownsProcess)
        {
            _exit.IsLogged = true;                             // the exit itself may fail to allocate
            ThisProcess.EndWith(1);
        }

        return true;
    }

    /// <summary>Ends the process if a thread that has failed cannot. It must not allocate.</summary>
    /// <remarks>
    /// The runtime allocates to report an exception. In a heap that has no room for that, it never calls <see cref="Inspect"/>, and collects forever.
    /// </remarks>
    private void Watch()
    {
        var allocated = GC.GetTotalAllocatedBytes(precise: true);
        var collections = GC.CollectionCount(GC.MaxGeneration);
        var checksAfterFailure = 0;
        while (!_disposed.WaitOne(_checkInterval))
        {
            if (_ownsProcess && Volatile.Read(ref _hasFailed) && ++checksAfterFailure > LogChecks)
            {
                _exit.Run();
            }

            if (GC.CollectionCount(GC.MaxGeneration) - collections < FutileCollections)
            {
                continue;
            }

            var total = GC.GetTotalAllocatedBytes(precise: true);
            if (total == allocated)
            {
                _exit.Run();
            }

            allocated = total;
            collections = GC.CollectionCount(GC.MaxGeneration);
        }
    }
}
