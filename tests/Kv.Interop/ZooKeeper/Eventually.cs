using System.Runtime.CompilerServices;

namespace Kv.Interop.ZooKeeper;

/// <summary>Polls a state of another process that offers no way to wait for it.</summary>
internal static class Eventually
{
    /// <exception cref="TimeoutException">The condition did not hold within two minutes.</exception>
    public static async Task HoldsAsync(
        Func<Task<bool>> condition, Func<string>? details = null, [CallerArgumentExpression(nameof(condition))] string text = "")
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        while (!await condition())
        {
            if (patience.IsCancellationRequested)
            {
                throw new TimeoutException($"not true after two minutes: {text}\n{details?.Invoke()}");
            }

            await timer.WaitForNextTickAsync();
        }
    }
}
