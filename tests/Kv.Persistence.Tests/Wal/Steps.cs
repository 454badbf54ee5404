using Kv.Persistence.Threading;

namespace Kv.Persistence.Tests.Wal;

/// <summary>Runs the log's steps when the test says so.</summary>
internal sealed class Steps : BackgroundExecutor
{
    private readonly Queue<Action> _steps = new();

    public override bool HasThreads => false;

    public override void Step(string name, Action step) => _steps.Enqueue(step);

    public void RunAll()
    {
        while (_steps.TryDequeue(out var step))
        {
            step();
        }
    }

    /// <summary>Runs the steps that a task of the log waits for, and throws its failure.</summary>
    public void Finish(Task task)
    {
        RunAll();
        task.GetAwaiter().GetResult();
    }
}
