using Kv.Actors.Model;

namespace Kv.Actors.EventStore;

/// <summary>The way that a member's proposals take to the leader. A proposal may be lost when it changes.</summary>
/// <param name="ConnectedSince">When the connection to the leader began; null if this member is the leader, or has no connection to it.</param>
/// <param name="Losses">Rises when messages to the leader are dropped. Streams are one-way, so the leader may be heard all the while.</param>
internal readonly record struct LeaderRoute(ulong Term, MonotonicTime? ConnectedSince, long Losses = 0)
{
    /// <summary>The interval at which an unanswered proposal checks the route, and the time that it has to be answered after a change.</summary>
    public static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Waits until a proposal is answered, or probably lost. A lost proposal would otherwise take the whole request timeout.</summary>
    /// <param name="sent">The route before the proposal was sent.</param>
    /// <param name="current">Returns the current route; null while there is no leader.</param>
    /// <param name="clock">Times the checks.</param>
    /// <returns>Whether it was answered.</returns>
    public static async Task<bool> IsAnsweredAsync(Task answer, LeaderRoute? sent, Func<LeaderRoute?> current, TimeProvider clock)
    {
        for (var hasChanged = false; !answer.IsCompleted; hasChanged = current() is { } route && route != sent)
        {
            await answer.WaitAsync(CheckInterval, clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (hasChanged)
            {
                break;
            }
        }

        return answer.IsCompleted;
    }
}
