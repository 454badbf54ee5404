using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.CompilerServices;

namespace Kv.Testing;

/// <summary>Polls a state that offers nothing to await, such as that of another process.</summary>
/// <remarks>The pause between two attempts grows with the wait, so a short wait ends promptly and a long wait costs little.</remarks>
internal static class Eventually
{
    /// <summary>The limit of a wait. It only ends a test that would hang.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    private const double ShortestPauseMs = 2;
    private const double LongestPauseMs = 100;

    /// <summary>Waits until a condition holds.</summary>
    /// <param name="details">Returns text for the failure message, such as a log.</param>
    /// <exception cref="TimeoutException">The condition did not hold within <see cref="Limit"/>.</exception>
    public static Task HoldsAsync(Func<bool> condition, Func<string>? details = null, [CallerArgumentExpression(nameof(condition))] string text = "") =>
        HoldsAsync(() => Task.FromResult(condition()), details, text);

    /// <inheritdoc cref="HoldsAsync(Func{bool}, Func{string}, string)"/>
    public static async Task HoldsAsync(
        Func<Task<bool>> condition, Func<string>? details = null, [CallerArgumentExpression(nameof(condition))] string text = "")
    {
        if (!await HoldsWithinAsync(Limit, condition))
        {
            throw new TimeoutException($"not true after {Limit.TotalSeconds} s: {text}\n{details?.Invoke()}");
        }
    }

    /// <summary>Repeats a call until its result is as expected, and returns that result.</summary>
    /// <exception cref="TimeoutException">No such result came within <see cref="Limit"/>. The message has the last result.</exception>
    public static async Task<T> ReturnsAsync<T>(Func<Task<T>> read, Func<T, bool> isExpected, [CallerArgumentExpression(nameof(isExpected))] string text = "")
    {
        T result = default!;
        await HoldsAsync(
            async () =>
            {
                result = await read();
                return isExpected(result);
            },
            () => $"last result: {result}",
            text);
        return result;
    }

    /// <summary>Waits until a condition that asks a starting HTTP server holds. A failed request counts as false.</summary>
    /// <exception cref="TimeoutException">The condition did not hold within <see cref="Limit"/>.</exception>
    public static Task AnswersAsync(Func<Task<bool>> condition, Func<string>? details = null, [CallerArgumentExpression(nameof(condition))] string text = "")
    {
        Exception? lastFailure = null;
        return HoldsAsync(AskAsync, () => $"last failure: {lastFailure?.Message}\n{details?.Invoke()}", text);

        async Task<bool> AskAsync()
        {
            try
            {
                return await condition();
            }
            catch (Exception failure) when (failure is HttpRequestException or SocketException)
            {
                lastFailure = failure;
                return false;
            }
        }
    }

    /// <summary>Waits until a condition holds. Returns false if it still does not after the limit.</summary>
    public static async Task<bool> HoldsWithinAsync(TimeSpan limit, Func<Task<bool>> condition)
    {
        var clock = Stopwatch.StartNew();
        while (!await condition())
        {
            if (clock.Elapsed > limit)
            {
                return false;
            }

            var pauseMs = Math.Clamp(clock.Elapsed.TotalMilliseconds / 10, ShortestPauseMs, LongestPauseMs);
            await Task.Delay(TimeSpan.FromMilliseconds(pauseMs));
        }

        return true;
    }
}
