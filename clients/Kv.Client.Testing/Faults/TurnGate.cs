using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Dispatch;
using Kv.Actors.Dispatch;

namespace Kv.Client.Testing.Faults;

/// <summary>Stops the actors of one node between two turns, as a pause or a kill of its process would. Thread-safe.</summary>
internal sealed class TurnGate : Setup
{
    private static readonly string[] _dispatchers =
        ["akka.actor.default-dispatcher", "akka.actor.internal-dispatcher", "akka.remote.default-remote-dispatcher", "kv.judge-dispatcher"];

    private readonly Lock _gate = new();

    /// <summary>The turns that wait. An actor has at most one.</summary>
    private readonly List<Turn> _held = [];
    private TaskCompletionSource? _closing;
    private int _running;

    /// <summary>Makes the dispatchers of an actor system use the gate in its setup.</summary>
    public static Config Config { get; } = ConfigurationFactory.ParseString(
        string.Join('\n', _dispatchers.Select(static id => $"{id}.executor = \"{typeof(Configurator).AssemblyQualifiedName}\"")));

    /// <summary>Holds all further turns. The task completes when the running turns have ended.</summary>
    public Task Close()
    {
        lock (_gate)
        {
            _closing ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            ReportIfIdle();
            return _closing.Task;
        }
    }

    /// <summary>Runs the held turns, and all further turns.</summary>
    public void Open()
    {
        lock (_gate)
        {
            _closing?.TrySetResult();
            _closing = null;
            _held.ForEach(static turn => turn.Queue());
            _held.Clear();
        }
    }

    private bool TryBegin(Turn turn)
    {
        lock (_gate)
        {
            if (_closing is not null)
            {
                _held.Add(turn);
                return false;
            }

            _running++;
            return true;
        }
    }

    private void End()
    {
        lock (_gate)
        {
            _running--;
            ReportIfIdle();
        }
    }

    private void ReportIfIdle()
    {
        if (_running == 0)
        {
            _closing?.TrySetResult();
        }
    }

    /// <summary>Creates the executor of a dispatcher. Akka finds it by the name in <see cref="TurnGate.Config"/>.</summary>
    internal sealed class Configurator(Config config, IDispatcherPrerequisites prerequisites) : ExecutorServiceConfigurator(config, prerequisites)
    {
        /// <inheritdoc/>
        public override ExecutorService Produce(string id) => new Executor(Prerequisites.Settings.Setup.Get<TurnGate>().Value, new WorkerThreads(id));
    }

    private sealed class Executor(TurnGate gate, ExecutorService threads) : ExecutorService(threads.Id)
    {
        public override void Execute(IRunnable run) => new Turn(gate, threads, run).Queue();

        public override void Shutdown() => threads.Shutdown();
    }

    private sealed class Turn(TurnGate gate, ExecutorService threads, IRunnable run) : IRunnable
    {
        public void Queue() => threads.Execute(this);

        public void Execute() => Run();

        public void Run()
        {
            if (!gate.TryBegin(this))
            {
                return;
            }

            try
            {
                run.Run();
            }
            finally
            {
                gate.End();
            }
        }
    }
}
