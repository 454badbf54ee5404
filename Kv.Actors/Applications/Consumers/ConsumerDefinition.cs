using System.Text;
using Kv.Actors.Events;

namespace Kv.Actors.Consumers;

/// <summary>A consumer as its user has described it, with the store that it runs on.</summary>
/// <param name="Warn">Logs a warning.</param>
internal sealed record ConsumerDefinition(ConsumerKeys Keys, ConsumedRange Range, IConsumerStore Store, Action<string> Warn)
{
    /// <summary>Whether a new consumer begins with a listing, instead of the oldest change in the history.</summary>
    public bool IncludeExisting { get; init; }

    /// <summary>Whether it lists its range after a gap, instead of stopping.</summary>
    public bool ListAfterGap { get; init; }

    /// <summary>The beginning of a message.</summary>
    public string Subject => $"The consumer \"{Keys.Name}\"";

    /// <summary>Says how an operator makes it a new consumer.</summary>
    public string Advice =>
        $"To start it as a new consumer, which may get changes again, delete the key {Encoding.UTF8.GetString(Keys.Position)}.";

    /// <exception cref="ConsumerException">The position is damaged, or belongs to another range.</exception>
    public ConsumerPosition Decode(EventStoreEntry stored)
    {
        try
        {
            var (range, position) = ConsumerPosition.Decode(stored);
            return range.IsSameAs(Range)
                ? position
                : throw new ConsumerException($"{Subject} cannot start, because its position belongs to another range. Give each range its own name.");
        }
        catch (InvalidDataException damaged)
        {
            throw new ConsumerException($"{Subject} cannot start, because its position {damaged.Message} {Advice}");
        }
    }

    /// <summary>Repeats a call until the store answers it.</summary>
    public async Task<T> RepeatAsync<T>(Func<Task<T>> call, CancellationToken cancel)
    {
        for (var pause = RetryingEventStore.FirstPause; ; pause = RetryingEventStore.PauseAfter(pause))
        {
            try
            {
                return await call();
            }
            catch (Exception failure) when (Store.IsTemporary(failure))
            {
                await Store.PauseAsync(pause, cancel);
            }
        }
    }
}

/// <summary>A consumer cannot continue.</summary>
internal sealed class ConsumerException(string message, Exception? cause = null) : Exception(message, cause)
{
    /// <summary>Whether changes that it has not handled are gone.</summary>
    public bool IsGap { get; init; }
}
