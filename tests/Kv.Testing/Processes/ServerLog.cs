namespace Kv.Testing.Processes;

/// <summary>The output of all starts of a server. Thread-safe.</summary>
internal sealed class ServerLog
{
    private readonly List<string> _lines = [];
    private readonly List<(string Text, TaskCompletionSource Found)> _awaited = [];

    /// <summary>The number of lines so far.</summary>
    public int Count
    {
        get
        {
            lock (_lines)
            {
                return _lines.Count;
            }
        }
    }

    /// <summary>Appends a line.</summary>
    public void Add(string line)
    {
        lock (_lines)
        {
            _lines.Add(line);
            foreach (var awaited in _awaited.FindAll(awaited => line.Contains(awaited.Text, StringComparison.Ordinal)))
            {
                awaited.Found.SetResult();
                _awaited.Remove(awaited);
            }
        }
    }

    /// <summary>Returns the last lines as one text.</summary>
    public string Tail(int lines)
    {
        lock (_lines)
        {
            return string.Join('\n', _lines.TakeLast(lines));
        }
    }

    /// <summary>Completes when a line contains a text.</summary>
    /// <param name="skipped">The number of lines at the beginning that do not count.</param>
    public Task WhenHas(string text, int skipped = 0)
    {
        lock (_lines)
        {
            if (_lines.Skip(skipped).Any(line => line.Contains(text, StringComparison.Ordinal)))
            {
                return Task.CompletedTask;
            }

            var found = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _awaited.Add((text, found));
            return found.Task;
        }
    }
}
