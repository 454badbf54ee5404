namespace Kv.Gateway.Consul;

/// <summary>A part of Consul's API.</summary>
internal abstract class ConsulPart : IAsyncDisposable
{
    /// <summary>Adds its routes.</summary>
    public abstract void AddTo(ConsulRoutes routes);

    /// <summary>Begins what it does beside answering requests. Called once, when the member serves clients.</summary>
    public virtual Task StartAsync() => Task.CompletedTask;

    /// <summary>Ends that.</summary>
    public virtual ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
