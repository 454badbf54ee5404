using System.Collections.Concurrent;
using System.Diagnostics;
using Kv.Client;
using Kv.Testing.History;

namespace Kv.Chaos.Recipes;

/// <summary>Uses one of the client's recipes repeatedly under faults, and checks its guarantee.</summary>
/// <param name="name">Name of the recipe, for reports and keys.</param>
/// <param name="endpoints">The members.</param>
/// <param name="seed">Decides what is drawn.</param>
internal abstract class Trial(string name, string[] endpoints, int seed)
{
    private readonly ConcurrentQueue<Violation> _found = [];
    private int _shown;

    /// <summary>The violations found so far.</summary>
    public IReadOnlyCollection<Violation> Found => _found;

    /// <summary>Number of uses that could have violated the recipe's guarantee.</summary>
    public int Shown => Volatile.Read(ref _shown);

    /// <summary>Name of the recipe, for reports and keys.</summary>
    public string Name => name;

    /// <summary>Runs until it is told to stop, then finishes its open work. The faults have ended by then.</summary>
    public abstract Task RunAsync(CancellationToken stop);

    /// <summary>Creates a client of its own for a participant.</summary>
    protected KvClient Connect() => new(endpoints);

    /// <summary>Creates a random generator for a participant.</summary>
    protected Random RandomOf(string participant) => new(ClientSeed.Of(seed, $"{name} {participant}"));

    /// <summary>Pauses for a random time, regardless of cancellation.</summary>
    /// <param name="random">Draws how long.</param>
    /// <param name="most">Maximum pause in milliseconds.</param>
    protected static Task RestAsync(Random random, int most) => Task.Delay(random.Next(most));

    /// <summary>Counts one test of the guarantee.</summary>
    protected void Show() => Interlocked.Increment(ref _shown);

    /// <summary>Records a violation.</summary>
    protected void Report(string what) => _found.Enqueue(new Violation(name, what));

    /// <summary>Retries while no member answers, which a client may report at any time.</summary>
    protected static async Task<T> AnsweredAsync<T>(Func<Task<T>> call)
    {
        while (true)
        {
            try
            {
                return await call();
            }
            catch (KvUnavailableException)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(100));
            }
        }
    }

    /// <inheritdoc cref="AnsweredAsync{T}"/>
    protected static Task AnsweredAsync(Func<Task> call) => AnsweredAsync(async () =>
    {
        await call();
        return true;
    });

    /// <summary>The current time, for ordering events.</summary>
    protected static long Now => Stopwatch.GetTimestamp();
}
