[assembly: Kv.Testing.SystemTier]
