using System.Globalization;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Testing.Scheduling;

/// <summary>Permission for a test class to run. All test projects of a checkout share one set of slots, so together they cannot overload the machine.</summary>
/// <remarks>
/// A slot is an exclusive lock on a file in <c>artifacts/test-slots</c>, which the system releases even if the test process is killed.
/// The class waits before its fixtures and tests begin, so the wait counts against no timeout.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public class TestSlot : IAsyncLifetime
{
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(20);

    private readonly string _folder;
    private readonly int _total;
    private readonly int _wanted;
    private readonly List<FileStream> _held = [];

    /// <summary>Requests one of the checkout's slots.</summary>
    public TestSlot()
        : this(1)
    {
    }

    /// <summary>Requests several of the checkout's slots.</summary>
    protected TestSlot(int wanted)
        : this(Path.Combine(KvServer.Repository(), "artifacts", "test-slots"), Total, wanted)
    {
    }

    /// <summary>Requests several slots in a folder, or all of them if there are fewer.</summary>
    protected TestSlot(string folder, int total, int wanted) => (_folder, _total, _wanted) = (folder, total, Math.Min(wanted, total));

    /// <summary><c>KV_TEST_SLOTS</c>, or four per processor: most tests wait for most of their time.</summary>
    private static int Total => Environment.GetEnvironmentVariable("KV_TEST_SLOTS") switch
    {
        null or "" => 4 * Environment.ProcessorCount,
        var text when int.TryParse(text, CultureInfo.InvariantCulture, out var count) && count > 0 => count,
        var other => throw new InvalidOperationException($"KV_TEST_SLOTS is \"{other}\"; it must be a positive number"),
    };

    /// <summary>Waits until the slots are held.</summary>
    public async ValueTask InitializeAsync()
    {
        Directory.CreateDirectory(_folder);

        // Only the holder of the queue lock acquires slots. Otherwise two classes that each hold some slots could deadlock.
        await using var queue = await LockAnyAsync(["queue"]);
        string[] slots = [.. Enumerable.Range(0, _total).Select(static slot => $"slot-{slot}")];
        while (_held.Count < _wanted)
        {
            _held.Add(await LockAnyAsync(slots));
        }
    }

    /// <summary>Releases the slots.</summary>
    public ValueTask DisposeAsync()
    {
        _held.ForEach(static slot => slot.Dispose());
        return ValueTask.CompletedTask;
    }

    private async Task<FileStream> LockAnyAsync(string[] names)
    {
        while (true)
        {
            foreach (var path in names.Select(name => Path.Combine(_folder, name)))
            {
                try
                {
                    return new FileStream(path, FileMode.OpenOrCreate, FileAccess.Read, FileShare.None);
                }
                catch (IOException) when (File.Exists(path))
                {
                    // Another class holds it.
                }
            }

            await Task.Delay(_pollInterval);
        }
    }
}
