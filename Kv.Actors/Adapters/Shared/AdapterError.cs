namespace Kv.Actors.Adapters.Shared;

/// <summary>The reason why a request failed: a <see cref="StoreError"/>, or an error that an adapter defines. The gateway maps it to a status.</summary>
internal abstract record AdapterError;
