using Kv.Actors.Node;
using Microsoft.Win32.SafeHandles;

namespace Kv.Gateway.Hosting;

/// <summary>Notices when the files of the running program are replaced by those of another build.</summary>
/// <remarks><code>
///  overwritten in place (cp, scp)   the running code is mapped from the file, so the process must stop: see <see cref="Overwritten"/>
///  replaced by a new file           the process keeps the old file. Reported once, because an assembly loaded later is from the other build
/// </code></remarks>
internal sealed class ProgramFiles : IDisposable
{
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(2);
    private readonly TaskCompletionSource<string> _overwritten = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<(string Path, SafeFileHandle Opened, DateTime Written)> _files = [];
    private readonly Action<string> _replaced;
    private readonly ITimer _timer;
    private bool _isReplaced;

    /// <summary>Starts to poll the files.</summary>
    /// <param name="files">The paths. Those that do not exist are skipped.</param>
    /// <param name="replaced">Called for the first file that is replaced by a new one.</param>
    /// <param name="clock">Provides the timer.</param>
    public ProgramFiles(IEnumerable<string> files, Action<string> replaced, TimeProvider clock)
    {
        _replaced = replaced;
        foreach (var path in files.Where(File.Exists))
        {
            var opened = File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);
            _files.Add((path, opened, File.GetLastWriteTimeUtc(opened)));
        }

        _timer = clock.CreateTimer(_ => Poll(), null, _interval, _interval);
    }

    /// <summary>The paths of this program: its own assemblies, or its single-file executable.</summary>
    public static IEnumerable<string> Own
    {
        get
        {
            Type[] parts = [typeof(ProgramFiles), typeof(KvNode), typeof(ActorLog)];
            string[] assemblies = [.. parts.Select(static part => Path.Combine(AppContext.BaseDirectory, $"{part.Assembly.GetName().Name}.dll"))];
            return File.Exists(assemblies[0]) ? assemblies : Environment.ProcessPath is { } single ? [single] : [];
        }
    }

    /// <summary>Completes with the path of the first file that was overwritten in place.</summary>
    public Task<string> Overwritten => _overwritten.Task;

    /// <inheritdoc/>
    public void Dispose()
    {
        _timer.Dispose();
        foreach (var (_, opened, _) in _files)
        {
            opened.Dispose();
        }
    }

    private void Poll()
    {
        foreach (var (path, opened, written) in _files)
        {
            if (opened.IsClosed || _overwritten.Task.IsCompleted)
            {
                return;
            }

            if (File.GetLastWriteTimeUtc(opened) != written)
            {
                _overwritten.TrySetResult(path);
            }
            else if (!_isReplaced && File.GetLastWriteTimeUtc(path) != written)
            {
                _isReplaced = true;
                _replaced(path);
            }
        }
    }
}
